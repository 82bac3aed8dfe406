namespace Quicksilver.Testing.Hosts;

/// <summary>How a run of <c>qs</c> ended.</summary>
public sealed record QsResult(string Command, int Code, string Output, string Errors)
{
    /// <summary>Its output; throws if it failed.</summary>
    public string Success() => Code == 0 ? Output : throw new InvalidOperationException(ToString());

    public override string ToString() => $"'qs {Command}' exited with {Code}:\n{Output.TrimEnd()}\n{Errors.TrimEnd()}";
}
