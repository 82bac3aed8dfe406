using System.CommandLine;
using Quicksilver.Client;

namespace Quicksilver.Cli;

/// <summary>What <c>qs</c> connects with: the file of a certificate, that of a principal's credentials, or neither.</summary>
internal sealed record Identity(string? Certificate, string? Credentials)
{
    /// <summary>The HTTP port of a node on this machine.</summary>
    private const string DefaultHttpPort = "127.0.0.1:8080";

    public string DefaultGateway => Credentials is null ? QuicksilverClientOptions.DefaultGateway : DefaultHttpPort;

    /// <summary>An option replaces both variables.</summary>
    public static Identity Of(string? certificate, string? credentials, Func<string, string?> variable) => (certificate ?? credentials) is not null
        ? new(certificate, credentials)
        : new(variable(QsCommand.CertificateVariable), variable(QsCommand.CredentialsVariable));

    /// <summary>Why a command cannot run with it, or null.</summary>
    public string? ProblemWith(Command command)
    {
        if (Credentials is null)
        {
            return null;
        }

        if (Certificate is not null)
        {
            return $"A certificate and credentials are both set. Use one of --certificate (${QsCommand.CertificateVariable}) and --credentials (${QsCommand.CredentialsVariable}).";
        }

        // What the API does not offer to principals.
        var name = NameOf(command);
        return name is "audit" or "backup" or "dashboard" or "lag" or "readers" or "verify"
            || name.Split(' ')[0] is "hub" or "replication" or "node" or "region"
            ? $"'qs {name}' needs a certificate of the cluster, not credentials. Use --certificate, and a gateway port in --gateway."
            : null;
    }

    /// <summary>True for a command with a blob storage, and for one that starts a program, which inherits the environment.</summary>
    public static bool NeedsSystemAuthorities(ParseResult parsed) => NameOf(parsed.CommandResult.Command).Split(' ')[0] switch
    {
        "backup" or "restore" => parsed.Tokens.Any(token => token.Value.Contains("://", StringComparison.Ordinal)),
        "rollout" => parsed.CommandResult.Command.Name == "probe",
        var name => name == "dashboard",
    };

    private static string NameOf(Command command) =>
        command.Parents.OfType<Command>().FirstOrDefault() is { } parent and not RootCommand ? $"{NameOf(parent)} {command.Name}" : command.Name;
}
