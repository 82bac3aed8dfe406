using System.CommandLine;
using System.Text;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs audit</c></summary>
internal static class AuditCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = new Argument<string?>("keyspace") { Description = "Name of the keyspace. Default: all", Arity = ArgumentArity.ZeroOrOne };
        var prefix = new Option<string>("--prefix") { Description = "Only keys with this prefix", DefaultValueFactory = _ => "" };
        var principal = new Option<string?>("--principal") { Description = "Only changes by this application or person" };
        var since = Moment.Option("--since", "Only changes since this point");
        var until = Moment.Option("--until", "Only changes up to this point");
        var keys = new Option<bool>("--keys")
        {
            Description = $"List each key of a change of more than {AuditLines.MaxKeys} keys. --json always does",
        };
        return add(
            new Verb(
                "audit", Needs.Read, "Prints who changed what, and when",
                "qs audit flags --principal checkout --since 12h", "qs audit --since 1h")
            {
                keyspace, prefix, principal, since, until, keys,
            },
            async (parsed, run) =>
            {
                run.EndWithReader();
                var asked = parsed.GetValue(keyspace) is { } name ? run.Client.Keyspace(name) : null;
                var (first, from) = await FindStartAsync(parsed.GetValue(since), asked, run.Cancellation);

                var (last, end) = Moment.InBackup(parsed.GetValue(until));
                if (parsed.GetValue(principal) is not null && run is { Certificate: null, IsOfPrincipal: false })
                {
                    run.Warn("A cluster without certificates does not record who wrote. Only a dashboard remembers its own users.");
                }

                var (oldest, reachesBack, lines) = (Revision.None, false, new AuditLines(run, asked is null, parsed.GetValue(keys)));
                bool IsWanted(AuditEntry entry) =>
                    entry.Revision >= first && entry.CommittedAt >= from && !(entry.Revision > last || entry.CommittedAt > end)
                    && IsBy(entry.Principal, parsed.GetValue(principal));

                var pages = new AuditPages(run, Encoding.UTF8.GetBytes(parsed.GetRequiredValue(prefix)))
                {
                    OnTruncated = retained => oldest = retained > oldest ? retained : oldest,
                    OnFound = entry =>
                    {
                        reachesBack |= entry.CommittedAt < from;
                        if (IsWanted(entry))
                        {
                            lines.Add(entry);
                        }
                    },
                };
                await foreach (var entry in pages.ReadAsync(asked?.Name.Value, first, from).Where(IsWanted))
                {
                    await lines.WriteAsync(entry, pages.ReadKeysAsync(entry));
                }

                await lines.EndAsync();
                if (first < oldest && !reachesBack)
                {
                    run.Warn($"changes before revision {oldest} are no longer retained, so they are not listed. "
                        + "If the audit trail is turned on, the logs of the nodes have them (docs/monitoring.md).");
                }

                return ExitCodes.Ok;
            });
    }

    /// <summary>The first revision and the earliest time to print.</summary>
    private static async Task<(Revision, DateTimeOffset)> FindStartAsync(string? since, IKeyspace? keyspace, CancellationToken cancellation)
    {
        Revision? revision = null;
        if (since is null || !Moment.TryParse(since, TimeProvider.System.GetUtcNow(), out revision, out var time) || revision is not null)
        {
            return (revision ?? Revision.None, DateTimeOffset.MinValue);
        }

        try
        {
            // Throws if the hub's time cannot be compared with this one.
            return keyspace is null ? (Revision.None, time) : ((await keyspace.History.FindRevisionAsync(time, cancellation)).Next, DateTimeOffset.MinValue);
        }
        catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.TooOld or QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.Unavailable
            or QuicksilverErrorCode.KeyspaceNotFound)
        {
            // The audit has what this node has and the caller may read, or fails with its own reason.
            return (Revision.None, time);
        }
    }

    private static bool IsBy(string? writer, string? wanted) =>
        wanted is null || (writer is not null && Author.Matches(Encoding.UTF8.GetBytes(writer), Encoding.UTF8.GetBytes(wanted)));
}
