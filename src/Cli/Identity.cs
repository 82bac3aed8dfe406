using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Login;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli;

/// <summary>What <c>qs</c> connects with: the file of a certificate, that of a principal's credentials, a token, or none.</summary>
internal sealed record Identity(string? Certificate, string? Credentials)
{
    /// <summary>The HTTP port of a node on this machine.</summary>
    private const string DefaultHttpPort = "127.0.0.1:8080";

    public OutsideIdentity? Token { get; init; }

    /// <summary>True if an option or a variable says what to connect with.</summary>
    public bool IsExplicit => (Certificate ?? Credentials ?? Token?.File ?? Token?.Command) is not null;

    /// <summary>
    /// The gateway of a command that names none. On a machine of <c>init</c> or <c>join</c> that is its node, and never the development
    /// cluster. Throws <see cref="LoginException"/> if that node would admit no such caller.
    /// </summary>
    public string FindDefaultGateway(ParseResult parsed, Surroundings around)
    {
        var usesHttp = Credentials is not null || Token is not null;
        if (Needs.Of(parsed).IsLocal || LocalNode.Find(around.LocalNodeFile) is not { } node)
        {
            return usesHttp ? DefaultHttpPort : QuicksilverClientOptions.DefaultGateway;
        }

        if (usesHttp || Certificate is not null)
        {
            return usesHttp ? node.Http : node.Gateway;
        }

        var asAdministrator = !node.IsHub ? "Run this command with sudo on a hub machine"
            : Environment.IsPrivilegedProcess ? "Repeat init or join, which gives this home directory the administrator's certificate"
            : "Repeat this command with sudo";
        throw new LoginException(
            $"This machine runs {node.Name} of a secured cluster, and the user {Environment.UserName} has no certificate or sign-in. "
            + $"{asAdministrator}, add --credentials, or run 'qs login'. For another cluster, add --gateway.", ExitCodes.Usage);
    }

    /// <summary>An option replaces the variables of all kinds of identity.</summary>
    /// <param name="token">As the options have it.</param>
    public static Identity Of(string? certificate, string? credentials, Func<string, string?> variable, OutsideIdentity? token = null)
    {
        token ??= new(null, null, null, null);
        if ((certificate ?? credentials ?? token.File ?? token.Command) is null)
        {
            (certificate, credentials) = (variable(QsCommand.CertificateVariable), variable(QsCommand.CredentialsVariable));
            token = token with { File = variable(OutsideIdentity.FileVariable), Command = variable(OutsideIdentity.CommandVariable) };
        }

        // --as without a token is kept, so that it is rejected and not ignored.
        var hasToken = (token.File ?? token.Command ?? token.Principal) is not null;
        return new(certificate, credentials)
        {
            Token = !hasToken ? null : token with
            {
                Principal = token.Principal ?? variable(OutsideIdentity.PrincipalVariable),
                Authorities = token.Authorities ?? variable(OutsideIdentity.AuthoritiesVariable),
            },
        };
    }

    /// <summary>Why a command cannot run with it, or null.</summary>
    public string? Problem()
    {
        if (Certificate is not null && Credentials is not null)
        {
            return $"A certificate and credentials are both set. Use one of --certificate (${QsCommand.CertificateVariable}) and --credentials (${QsCommand.CredentialsVariable}).";
        }

        if (Token is { File: null, Command: null, Login: null })
        {
            return "--as chooses the principal of a token. Add --token-file or --token-command, or run 'qs login'.";
        }

        if (Token is not null && new[] { Certificate, Credentials, Token.File, Token.Command }.Count(way => way is not null) > 1)
        {
            return "Use only one of --token-file, --token-command, --certificate and --credentials, or of their variables.";
        }

        return null;
    }
}
