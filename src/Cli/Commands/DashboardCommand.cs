using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Dashboard;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs dashboard</c></summary>
internal static class DashboardCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var write = new Option<bool>("--write") { Description = "Allow changes of keys, keyspaces and hub members, except guards and access rights" };
        var writeGuards = new Option<bool>("--write-guards") { Description = "As --write, and also allow changes of guards" };
        var writeAccess = new Option<bool>("--write-access") { Description = "As --write, and also allow changes of access rights" };
        var port = new Option<int>("--port") { Description = "Port to listen on; 0 for a free one", Validators = { Checks.Between(0, 65_535) } };
        var browser = new Option<bool>("--no-browser") { Description = "Print the address, do not open it" };
        var listen = new Option<string>("--listen")
        {
            Description = "Address to listen on. Another one than loopback needs --certificate", DefaultValueFactory = _ => IPAddress.Loopback.ToString(), HelpName = "ADDRESS",
        };
        var users = new Option<string?>("--users") { Description = "File with a line 'NAME KEY' for each person who can sign in. Default: whoever has the address", HelpName = "FILE" };
        return add(
            new Verb(
                "dashboard", "Shows the cluster in a browser until it is interrupted. Starts even if no node can be reached", "qs dashboard", "qs dashboard --write",
                "qs dashboard --listen 0.0.0.0 --port 8443 --users users --certificate dashboard.pem") { write, writeGuards, writeAccess, port, browser, listen, users },
            (parsed, run) =>
            {
                var address = IPAddress.TryParse(parsed.GetRequiredValue(listen), out var ip) ? ip : throw new FormatException($"--listen is '{parsed.GetValue(listen)}'; it must be an IP address.");
                var options = new DashboardOptions { Certificate = run.Certificate, MayWriteGuards = parsed.GetValue(writeGuards), MayWriteAccess = parsed.GetValue(writeAccess) };
                options.MayWrite = parsed.GetValue(write) || options.MayWriteGuards || options.MayWriteAccess;
                return RunAsync(run, new(address, parsed.GetValue(port)), parsed.GetValue(users), options, mayOpen: !parsed.GetValue(browser));
            });
    }

    private static async Task<int> RunAsync(Invocation run, IPEndPoint endpoint, string? users, DashboardOptions options, bool mayOpen)
    {
        foreach (var gateway in run.Gateways)
        {
            options.Gateways.Add(gateway);
        }

        foreach (var user in users is null ? [DashboardUser.Create(NameOfUser())] : DashboardUser.ReadFile(users))
        {
            options.Users.Add(user);
        }

        await using var server = await DashboardServer.StartAsync(options, endpoint, run.Cancellation);

        // Keys of a file are for their owners only, and not for a log.
        var address = (users is null ? server.AddressOf(options.Users[0]) : server.Address).AbsoluteUri;
        if (run.Json)
        {
            run.WriteJson(json => json.WriteString("address", address));
        }
        else
        {
            run.WriteLine($"The dashboard is at {address}");
            run.WriteLine($"{(options.MayWrite ? "It can change keys, keyspaces and hub members." : "It only reads; --write allows changes.")} Ctrl-C stops it.");
        }

        if (mayOpen && users is null)
        {
            TryOpen(server.AddressForOnce());
        }

        await Task.Delay(Timeout.InfiniteTimeSpan, run.Cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return ExitCodes.Ok;
    }

    /// <summary>As the system names him, as far as that is a name here.</summary>
    private static string NameOfUser() =>
        new string([.. Environment.UserName.ToLowerInvariant().Where(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-')]).TrimStart('.', '_', '-') is { Length: > 0 and <= 63 } name ? name : "operator";

    private static void TryOpen(Uri address)
    {
        if (!ThisProcess.HasDesktop)
        {
            return;
        }

        try
        {
            using var browser = Process.Start(new ProcessStartInfo(address.AbsoluteUri) { UseShellExecute = true });
        }
        catch (Win32Exception)
        {
            // There is none; the address is on the screen.
        }
    }
}
