using System.CommandLine;
using System.Text;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Model;

namespace Quicksilver.Cli.Login;

/// <summary><c>qs context list|use</c></summary>
internal static class ContextCommands
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var name = new Argument<string>("name") { Description = "Name of the sign-in, from qs context list" };
        var list = new Verb("list", Needs.Local, "Lists your sign-ins. A star marks the one that commands use", "qs context list");
        var use = new Verb("use", Needs.Local, "Chooses the sign-in that commands use", "qs context use staging") { name };
        return new("context", "Switches between the clusters that you have signed in to")
        {
            add(list, (_, run) => Task.FromResult(List(run))),
            add(use, (parsed, run) => Task.FromResult(Use(run, parsed.GetRequiredValue(name)))),
        };
    }

    private static int List(Invocation run)
    {
        var contexts = LoginContexts.Of(run);
        var (all, table) = (contexts.ReadAll(), new TextTable(("", 0), ("name", 0), ("nodes", 0), ("issuer", 1)));
        foreach (var (file, saved) in all)
        {
            var isCurrent = file.Location == contexts.Current.Location;
            table.Add(isCurrent ? "*" : "", saved.Context, string.Join(", ", saved.Cluster.Gateways), saved.Issuer.Url);
            WriteJson(run, saved, isCurrent);
        }

        if (!run.Json)
        {
            run.Write(Encoding.UTF8.GetBytes(all is [] ? "not signed in\n" : table.Render(run.Around.Width)));
        }

        if (new AdminContext(run.Around.LoginPath!) is var admin && new HubGateways(admin).Find() is [var gateway, ..])
        {
            run.Errors.WriteLine(
                $"qs: Without a sign-in, commands go to {gateway} with the administrator's certificate in {admin.Directory}.");
        }

        return ExitCodes.Ok;
    }

    private static int Use(Invocation run, string name)
    {
        var contexts = LoginContexts.Of(run);
        var file = contexts.Get(name);
        contexts.Choose(file);
        var saved = file.Read()!;
        WriteJson(run, saved, isCurrent: true);
        if (!run.Json)
        {
            run.WriteLine($"commands now use {name}, the {saved.Cluster.Describe(saved.Cluster.Gateways)}");
        }

        LoginCommand.WarnOfVariables(run, saved.Cluster);
        return ExitCodes.Ok;
    }

    private static void WriteJson(Invocation run, SavedLogin saved, bool isCurrent)
    {
        if (run.Json)
        {
            run.WriteJson(json =>
            {
                json.WriteString("name", saved.Context);
                json.WriteBoolean("current", isCurrent);
                json.WriteString("cluster", saved.Cluster.Uuid);
                json.WriteString("gateways", string.Join(',', saved.Cluster.Gateways));
            });
        }
    }
}
