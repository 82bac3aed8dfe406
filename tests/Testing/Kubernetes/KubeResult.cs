namespace Quicksilver.Testing.Kubernetes;

/// <summary>How a command ended.</summary>
public sealed record KubeResult(string Command, int ExitCode, string Output, string Errors)
{
    /// <summary>Returns the trimmed standard output, or throws with all output if the command failed.</summary>
    public string OrThrow() => ExitCode == 0 ? Output.Trim() : throw new InvalidOperationException(ToString());

    public override string ToString() => $"{Command} ended with {ExitCode}:\n{Output.Trim()}\n{Errors.Trim()}";
}
