using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>The node that <c>qs backup --newest</c> reads.</summary>
/// <param name="Silent">The gateways that could not be compared with it.</param>
internal sealed record NewestSource(string Gateway, SourceDescription Node, IReadOnlyList<string> Silent)
{
    public const string OptionName = "--newest";

    /// <summary>How long the other nodes may take once one has answered. The timeout of a backup is often minutes.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    public static bool IsAskedFor(ParseResult parsed) =>
        parsed.CommandResult.Command.Options.OfType<Option<bool>>().Any(option => option.Name == OptionName && parsed.GetValue(option));

    /// <summary>One gateway for each address of each name. Throws <see cref="IOException"/>.</summary>
    /// <param name="ownsProcess">If so, these addresses are exempt from a proxy: nobody could have put them into NO_PROXY.</param>
    public static async Task<string[]> ResolveAsync(IEnumerable<string> gateways, bool ownsProcess)
    {
        List<string> all = [];
        foreach (var gateway in gateways.Select(GatewayAddress.Parse))
        {
            try
            {
                // With both families, each node would be there twice, and may listen at only one.
                var families = (await GatewayHosts.ResolveAsync(gateway.Host, CancellationToken.None))
                    .GroupBy(address => address.AddressFamily);
                var addresses = families.MinBy(family => family.Key) ?? throw new SocketException((int)SocketError.HostNotFound);
                all.AddRange(addresses.Select(address => new IPEndPoint(address, gateway.Port).ToString()));
            }
            catch (Exception e) when (e is SocketException or ArgumentException)
            {
                throw new IOException($"{gateway} has no address: {e.Message.TrimEnd('.')}. Check the name, and that its nodes run.", e);
            }
        }

        if (ownsProcess)
        {
            var hosts = all.Select(gateway => gateway[..gateway.LastIndexOf(':')]);
            var exempt = Variables.Find("no_proxy") ?? Variables.Find("NO_PROXY");
            Environment.SetEnvironmentVariable("no_proxy", string.Join(',', exempt is null ? hosts : hosts.Prepend(exempt)));
        }

        return [.. all.Distinct()];
    }

    /// <summary>Warns of each gateway that does not answer. Throws <see cref="QuicksilverException"/> if none does.</summary>
    public static async Task<NewestSource> FindAsync(Invocation run)
    {
        var answers = await AskAllAsync(run, run.Gateways);
        if (answers.Count < run.Gateways.Count)
        {
            // The others have gone on while the silent ones were waited for.
            answers = await AskAllAsync(run, [.. answers.Select(answer => answer.Gateway)]);
        }

        var newest = Choose(answers.ConvertAll(answer => answer.Node));
        var silent = run.Gateways.Except(answers.Select(answer => answer.Gateway));
        return new(answers.Find(answer => answer.Node == newest).Gateway, newest, [.. silent]);
    }

    /// <summary>A node that has not followed a restore yet can have the highest revision, of data that no longer counts.</summary>
    public static SourceDescription Choose(IReadOnlyList<SourceDescription> nodes) => nodes
        .OrderBy(node => nodes.Any(other => other.Dismissed?.Contains(node.Position.History) == true))
        .ThenBy(node => nodes.Count(other => other.Position.History.Replaces(node.Position.History)))
        .ThenByDescending(node => node.Position.Revision.Value).ThenBy(node => node.Age ?? TimeSpan.MaxValue).First();

    private static async Task<List<(string Gateway, SourceDescription Node)>> AskAllAsync(Invocation run, IReadOnlyList<string> gateways)
    {
        using var late = CancellationTokenSource.CreateLinkedTokenSource(run.Cancellation);
        var asked = gateways.Select(async gateway =>
        {
            var node = await AskAsync(run, gateway, late.Token);
            late.CancelAfter(Patience);
            return node;
        }).ToList();
        await ((Task)Task.WhenAll(asked)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        run.Cancellation.ThrowIfCancellationRequested();
        List<(string, SourceDescription)> answers = [];
        foreach (var (gateway, answer) in gateways.Zip(asked))
        {
            try
            {
                answers.Add((gateway, await answer));
            }
            catch (Exception e) when (e is QuicksilverException or OperationCanceledException
                && asked.Exists(other => other.IsCompletedSuccessfully))
            {
                run.Warn($"{gateway} is left out. {(e is QuicksilverException ? e.Message : "It has not answered in time.")}");
            }
        }

        return answers;
    }

    private static Task<SourceDescription> AskAsync(Invocation run, string gateway, CancellationToken cancellation) =>
        new BackupWriter([gateway], run.Time, NullLoggerFactory.Instance)
        {
            Timeout = run.Deadline, Certificate = run.Certificate, Relay = run.Relay,
        }.DescribeAsync(cancellation);
}
