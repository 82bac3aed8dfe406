namespace Quicksilver.Cli.Login;

/// <summary>A sign-in cannot be made, read or renewed. Invariant: no message has a token.</summary>
internal sealed class LoginException(string message, int exitCode = ExitCodes.Error) : Exception(message)
{
    private const int MaxShown = 2_000;

    public int ExitCode => exitCode;

    /// <summary>A text of a server, without what a terminal would obey.</summary>
    public static string Shown(string? text) => string.Concat((text ?? "").Take(MaxShown).Select(c => char.IsControl(c) ? ' ' : c));
}
