using Quicksilver.Core;

namespace Quicksilver.Cli.Streams;

/// <summary>Standard error. Its text is for people, so control characters are escaped in a file or a pipe too.</summary>
internal sealed class ErrorOutput(TextWriter errors)
{
    public void WriteLine(string line) => errors.WriteLine(Terminal.Line(line));

    public Task WriteLineAsync(string line) => errors.WriteLineAsync(Terminal.Line(line));

    /// <summary>The caller passes each name in the text through <see cref="Terminal.Line"/>, because a name can have a line end.</summary>
    public void WriteLines(string lines) => errors.WriteLine(Terminal.Lines(lines));

    /// <inheritdoc cref="WriteLines"/>
    public Task WriteLinesAsync(string lines) => errors.WriteLineAsync(Terminal.Lines(lines));

    /// <summary>Replaces the unfinished line of a terminal, and leaves the cursor behind the text.</summary>
    public void Overwrite(string line) => errors.Write($"\r\e[K{Terminal.Line(line)}");

    /// <summary>Leaves the cursor behind the question.</summary>
    public void Ask(string question)
    {
        errors.Write(Terminal.Line(question));
        errors.Flush();
    }
}
