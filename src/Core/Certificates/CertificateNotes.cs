namespace Quicksilver.Core;

/// <summary>
/// Lines before the first block of a certificate's file, which readers of PEM skip (RFC 7468, 5.2). They record the arguments that a
/// renewal needs. Only <see cref="CertificateAdvice"/> reads them.
/// </summary>
internal static class CertificateNotes
{
    public const string Authority = "authority", Credentials = "credentials", Gateway = "gateway";

    /// <summary>Empty for a value that is not printable ASCII, which some readers of PEM reject.</summary>
    public static string Line(string name, string value) => value.AsSpan().ContainsAnyExceptInRange(' ', '~') ? "" : $"# {name}: {value}\n";

    public static string? Find(string text, string name)
    {
        var start = $"# {name}: ";
        return Array.Find(text.Split('\n'), line => line.StartsWith(start, StringComparison.Ordinal))?[start.Length..].Trim();
    }
}
