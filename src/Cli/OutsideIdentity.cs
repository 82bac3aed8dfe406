using System.ComponentModel;
using System.Diagnostics;
using Quicksilver.Cli.Login;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli;

/// <summary>The token of an outside issuer that <c>qs</c> connects with, from a file, a command or <c>qs login</c>.</summary>
/// <param name="Principal">That it is to stand for; null for all that it matches.</param>
/// <param name="Authorities">The file of the cluster's; null for those of the system.</param>
internal sealed record OutsideIdentity(string? File, string? Command, string? Principal, string? Authorities)
{
    public const string FileVariable = "QUICKSILVER_TOKEN_FILE";
    public const string CommandVariable = "QUICKSILVER_TOKEN_COMMAND";
    public const string PrincipalVariable = "QUICKSILVER_PRINCIPAL";
    public const string AuthoritiesVariable = "QUICKSILVER_AUTHORITIES";

    /// <summary>In place of <see cref="File"/> and <see cref="Command"/>.</summary>
    public LoginSession? Login { get; init; }

    public void ApplyTo(QuicksilverClientOptions options)
    {
        (options.TokenFile, options.Principal, options.Authorities) = (File, Principal, Authorities);
        options.TokenCallback = Login is not null ? Login.GetTokenAsync : Command is null ? null : RunAsync;
        options.CheckServer = Login is null ? null : Login.Cluster.CheckAsync;
    }

    /// <summary>The command keeps the terminal for its errors and questions. No message quotes it, as it may have a secret.</summary>
    private async ValueTask<string> RunAsync(CancellationToken cancellation)
    {
        using var process = new Process { StartInfo = ThisProcess.InShell(Command!) };
        (process.StartInfo.RedirectStandardOutput, process.StartInfo.RedirectStandardInput) = (true, true);
        try
        {
            process.Start();

            // Standard input may be the value of a put.
            process.StandardInput.Close();
            var text = new char[RenewedToken.MaxLength + 3];
            var length = await process.StandardOutput.ReadBlockAsync(text, cancellation);
            if (length < text.Length)
            {
                await process.WaitForExitAsync(cancellation);
            }

            return process is { HasExited: true, ExitCode: not 0 and var code }
                ? throw new IOException($"--token-command ended with exit code {code}.")
                : new string(text, 0, length);
        }
        catch (Win32Exception e)
        {
            throw new IOException($"--token-command cannot be run: {e.Message}", e);
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }
}
