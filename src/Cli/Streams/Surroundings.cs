using Quicksilver.Model;

namespace Quicksilver.Cli.Streams;

/// <summary>Where a run of <c>qs</c> reads and writes, and who looks at it.</summary>
internal sealed record Surroundings(Stream Output, TextWriter Errors)
{
    /// <summary>Writes to <see cref="Errors"/>.</summary>
    public ErrorOutput Messages => new(Errors);

    /// <summary>Opens standard input; asked once at most.</summary>
    public Func<Stream> Input { get; init; } = StandardStreams.OpenInput;

    /// <summary>Columns of the terminal that the output goes to; null where it goes into a file or a pipe.</summary>
    public int? Width { get; init; }

    /// <summary>Whether standard output goes to a terminal.</summary>
    public bool OutputIsSeen => Width is not null;

    /// <summary>Whether messages go to a terminal: only then there is a progress display.</summary>
    public bool ErrorsAreSeen { get; init; }

    /// <summary>Whether standard input is a keyboard.</summary>
    public bool InputIsTyped { get; init; }

    /// <summary>Whether a person has typed the command. A script that runs at a terminal has a keyboard too.</summary>
    public bool CommandIsTyped { get; init; }

    /// <summary>Cancelled by the first interrupt.</summary>
    public CancellationToken Interrupted { get; init; }

    /// <summary>
    /// Ends the process with an exit code, where it is there for this run alone. Connections need no farewell, and to close them in order takes
    /// longer than many a command. Null where the process goes on.
    /// </summary>
    public Action<int>? Exit { get; init; }

    /// <summary>Whether the process is there for this run alone, which may then change what holds for all of the process.</summary>
    public bool OwnsProcess { get; init; }

    /// <summary>The file of <c>qs login</c>; null for none, so that a program that runs commands never acts as its user.</summary>
    public string? LoginPath { get; init; }

    /// <summary>The file of the machine's <see cref="LocalNode"/>; null for none.</summary>
    public string? LocalNodeFile { get; init; }

    public static Surroundings OfProcess(CancellationToken interrupted) => new(StandardStreams.OpenOutput(), StandardStreams.OpenErrors())
    {
        Width = Console.IsOutputRedirected ? null : TerminalWidth(),
        ErrorsAreSeen = !Console.IsErrorRedirected,
        InputIsTyped = !Console.IsInputRedirected,
        CommandIsTyped = ThisProcess.WasTyped,
        Interrupted = interrupted,
        Exit = Environment.Exit,
        OwnsProcess = true,
        LocalNodeFile = LocalNode.UsualFile,
        LoginPath = Login.LoginFile.FindPath(Variables.WithHome(Variables.Find)),
    };

    /// <summary>A terminal that does not say how wide it is, as in some containers, says 0.</summary>
    private static int TerminalWidth() => Console.WindowWidth is > 0 and var width ? width : 80;
}
