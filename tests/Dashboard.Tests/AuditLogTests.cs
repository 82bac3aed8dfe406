using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Goal: nobody is named for a change that he did not make. Method: a client whose cluster is restored from a backup, and gives out a revision again.</summary>
public sealed class AuditLogTests
{
    private static readonly SessionToken s_before = new(new(1, 2), new(LogId.Main, new(3, 4), new(7)));

    [Fact]
    public async Task An_author_is_named_for_the_history_that_he_has_written_in()
    {
        var cluster = new Cluster { Session = s_before };
        var client = new LoggedClient(cluster, "ada", ["ada"], new(NullLoggerFactory.Instance));
        await client.RunAsync("put", "flags", ["k"], null, () => new(new CommitResult(CommitStatus.Committed, new(7), default)));
        Assert.Equal(("ada", null), (client.AuthorOf(new(7)), client.AuthorOf(new(6))));

        cluster.Session = s_before with { Position = s_before.Position with { History = new(5, 6) } };
        Assert.Null(client.AuthorOf(new(7)));
    }

    /// <summary>What a client has seen, and nothing else.</summary>
    private sealed class Cluster : IQuicksilverClient
    {
        public SessionToken? Session { get; set; }

        public ICatalog Catalog => throw new NotSupportedException();

        public IKeyspace Keyspace(string name) => throw new NotSupportedException();
    }
}
