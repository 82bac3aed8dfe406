namespace Quicksilver.Hosting;

/// <summary>What <c>init</c> or <c>join</c> tells its user.</summary>
internal sealed class SetupReport(TextWriter output, TextWriter errors)
{
    private readonly List<string> _changes = [];
    private readonly List<string> _warnings = [];

    public TextWriter Output => output;

    public bool HasChanges => _changes.Count > 0;

    public void Say(string text) => output.WriteLine(text);

    public void AddChange(string what) => _changes.Add(what);

    /// <summary>A warning is held back, so that a refusal remains the only message of its command.</summary>
    public void AddWarning(string text) => _warnings.Add(text);

    public void WriteWarnings()
    {
        _warnings.ForEach(text => errors.WriteLine($"quicksilver: warning: {text}"));
        _warnings.Clear();
    }

    /// <summary>Scripts depend on the two forms of this last line.</summary>
    public void WriteSummary() => Say(HasChanges ? $"Changed: {string.Join(", ", _changes.Distinct())}." : "Nothing was changed.");
}
