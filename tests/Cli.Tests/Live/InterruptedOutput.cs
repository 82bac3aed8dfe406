namespace Quicksilver.Cli.Tests.Live;

/// <summary>Holds the writer at its first line until something else is done.</summary>
internal sealed class InterruptedOutput(Func<Task> meanwhile) : MemoryStream
{
    private Task? _done;

    public override void Write(ReadOnlySpan<byte> buffer) => (_done ??= Task.Run(meanwhile)).GetAwaiter().GetResult();
}
