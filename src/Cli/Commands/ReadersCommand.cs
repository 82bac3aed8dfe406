using System.CommandLine;
using System.Text;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Rollouts;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs readers</c></summary>
internal static class ReadersCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = new Argument<string>("keyspace") { Description = "The keyspace; the readers of its rings are included" };
        var wait = Receipt.WaitOption();
        return add(
            new Verb("readers", Needs.See, "Shows which instance uses which revision of a keyspace", "qs readers routes") { keyspace, wait },
            async (parsed, run) =>
            {
                run.EndWithReader();
                var name = KeyspaceName.Parse(parsed.GetRequiredValue(keyspace));
                var (census, code) = parsed.GetValue(wait) is > 0 and var seconds
                    ? await Receipt.WaitAsync(run, name, null, seconds)
                    : await TakeAsync(run, name);
                if (run.Json)
                {
                    WriteJson(run, census);
                }
                else
                {
                    WriteTable(run, census);
                }

                return code;
            });
    }

    private static async Task<(ReaderCensus Census, int Code)> TakeAsync(Invocation run, KeyspaceName keyspace)
    {
        await using var connection = run.Connect();
        var census = await ReaderCensus.TakeAsync(connection, keyspace, run.Deadline, run.Cancellation);
        foreach (var node in census.NotAsked)
        {
            await run.Errors.WriteLineAsync($"qs: {node.Address}: {node.Why}");
        }

        return (census, census.NotAsked.Count == 0 ? ExitCodes.Ok : ExitCodes.Unavailable);
    }

    private static void WriteJson(Invocation run, ReaderCensus census)
    {
        foreach (var reader in census.Instances)
        {
            run.WriteJson(json =>
            {
                json.WriteString("region", reader.Region.Value);
                json.WriteString("name", reader.Name);
                json.WriteString("application", reader.Application);
                json.WriteString("principal", reader.Principal.Length == 0 ? null : reader.Principal);
                json.WriteString("id", reader.Id);
                json.WriteString("keyspace", reader.Keyspace.Value);
                json.WriteNumber("revision", reader.Revision.Value);
                json.WriteBoolean("current", reader.IsCurrent);

                // Scripts know a crash as unhealthy, and then as silent.
                var isCrashed = reader.Health == ReaderHealth.Crashed;
                var ended = reader.Age < ReaderRecord.SilenceLimit ? ReaderHealth.Unhealthy : ReaderHealth.Silent;
                json.WriteString("health", TextOf(isCrashed ? ended : reader.Health));
                json.WriteBoolean("crashed", isCrashed);
                json.WriteString("problem", reader.Problem.Length == 0 ? null : reader.Problem);
                json.WriteNumber("secondsSinceReport", Math.Round(reader.Age.TotalSeconds, 1));
            });
        }
    }

    private static void WriteTable(Invocation run, ReaderCensus census)
    {
        if (census.Instances.Count == 0)
        {
            run.WriteLine("no instance has reported");
            return;
        }

        var table = new TextTable(
            ("region", 4), ("name", 0), ("keyspace", 2), ("revision", 1), ("current", 0), ("health", 0),
            ("last report", 3), ("problem", 5));
        foreach (var reader in census.Instances)
        {
            table.Add(
                reader.Region.Value, reader.Name, reader.Keyspace.Value, reader.Revision.ToString(), reader.IsCurrent ? "yes" : "no",
                TextOf(reader.Health), $"{OverviewSummary.Duration(reader.Age)} ago", reader.Problem);
        }

        run.Write(Encoding.UTF8.GetBytes(table.Render(run.Around.Width)));
    }

    private static string TextOf(ReaderHealth health) => health switch
    {
        ReaderHealth.Healthy => "healthy",
        ReaderHealth.Unhealthy => "unhealthy",
        ReaderHealth.Starting => "starting",
        ReaderHealth.Crashed => "crashed",
        _ => "silent",
    };
}
