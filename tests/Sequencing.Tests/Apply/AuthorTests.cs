using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>Goal: the name of a certificate is in the record, and changes nothing else. Method: entries of the batcher, applied to a store.</summary>
public sealed class AuthorTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly ProposalBatcher _batcher = new(new(), 42);
    private readonly HubStore _hub;

    public AuthorTests()
    {
        _hub = new(_directory.Sub("hub"));
        _hub.JudgePrincipals();
        _hub.RaiseTo(FeatureLevels.Baseline);
    }

    private string LastWriter => Encoding.ASCII.GetString(RecordView.Parse(_hub.Records()[^1]).Principal);

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }

    private CommitOutcome Commit(string? author, ReadOnlyMemory<byte> command)
    {
        Assert.Null(_batcher.Enqueue(new(AuthoredCommands.Of([command], [author]), command.Length)));
        return _hub.Applier.Apply(new(_hub.Index.Value + 1), _batcher.MakeEntry(_hub.Store.Progress, _hub.Now)!.Entry.Span)!.Outcomes[0];
    }

    [Fact]
    public void Names_are_recorded_and_a_retry_is_recognised_with_any_name_or_none()
    {
        var (early, late) = (_hub.Commands.Put(HubStore.Flags, "k", "1"), _hub.Commands.Put(HubStore.Flags, "k", "2"));
        var first = Commit(null, early);
        Assert.Equal((CommitKind.Committed, ""), (first.Kind, LastWriter));
        var second = Commit("cert:admin", late);
        Assert.Equal([first, second, second], [Commit("cert:admin", early), Commit(null, late), Commit("cert:other", late)]);
        Assert.Equal(("2", "cert:admin"), (_hub.Get("k"), LastWriter));
    }

    [Fact]
    public void A_named_certificate_keeps_all_rights_and_no_name_passes_for_a_principal()
    {
        var commands = _hub.Commands;
        ReadOnlyMemory<byte> Empty(CommandOptions options) => commands.Transaction(HubStore.Flags, [Mutation.Put("k", ReadOnlyMemory<byte>.Empty)], options: options);
        ReadOnlyMemory<byte>[] all =
        [
            commands.Create(GuardPolicy.Keyspace.Value), commands.Put(new(3), "flags", "not-empty\n"), Empty(CommandOptions.OverrideGuard), Empty(CommandOptions.SkipUnchanged),
        ];
        Assert.Equal([CommitKind.Committed, CommitKind.Committed, CommitKind.Committed, CommitKind.Unchanged], all.Select(command => Commit("cert:admin", command).Kind).ToList());
        Assert.Equal(CommitKind.KeyspaceNotFound, Commit(null, Commands.As("cert:admin", commands.Put(HubStore.Flags, "k", "v"))).Kind);
        foreach (var name in new[] { "checkout", "cert:", "cert:a\nb", "cert:" + new string('a', Names.MaxLength) })
        {
            Assert.Equal((CommitKind.Committed, ""), (Commit(name, commands.Put(HubStore.Flags, "k", "v")).Kind, LastWriter));
        }
    }

    [Fact]
    public void Names_stay_with_their_commands_and_fit_what_released_clients_read()
    {
        var named = AuthoredCommands.Of([new byte[1], new byte[2], new byte[3]], ["cert:a", null, "cert:c"]);
        Assert.Equal(new[] { null, null, "cert:c" }, AuthoredCommands.AuthorsOf([[new byte[1]], AuthoredCommands.Keep(named, i => i > 0)]));
        var longest = new PeerName("prod", null, NodeId.Parse(new string('a', Names.MaxLength)));
        Assert.All([Author.Of(longest), Author.Of(longest, new string('b', Names.MaxLength))], name => Assert.True(Author.IsValid(name)));
        Assert.EndsWith("a/ada", Author.Of(longest, "ada"), StringComparison.Ordinal);
    }
}
