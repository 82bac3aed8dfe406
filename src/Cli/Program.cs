using Quicksilver.Cli;
using Quicksilver.Cli.Streams;
using Quicksilver.Model;

// It would be another key or value than was typed.
if (ThisProcess.HasLostBytes(args))
{
    StandardStreams.OpenErrors().WriteLine("qs: An argument is not UTF-8 text. Give a key as base64 with --key-base64, and a value on standard input with '-'.");
    return ExitCodes.Usage;
}

using var interrupts = new Interrupts(TimeProvider.System, Environment.Exit);
return await QsCommand.RunAsync(args, Surroundings.OfProcess(interrupts.Token));
