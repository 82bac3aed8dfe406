using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// This member has no data and at least one other member has: it has lost its disk, and with it what it voted and acknowledged. It
/// must not take part under its old name.
/// </summary>
public sealed class FormationRefusedException(string message) : Exception(message)
{
    /// <summary>True where its hub says that it counts on this member: it can take part again after a repair.</summary>
    public bool NeedsRepair { get; init; }
}

/// <summary>With what a hub node comes to its hub.</summary>
internal enum MemberStanding
{
    Unspecified = 0,

    /// <summary>It remembers what it voted: it takes part.</summary>
    Member = 1,

    /// <summary>It has nothing, or the beginning of a copy, and the hub was formed already: it can only join as a new member.</summary>
    Newcomer = 2,

    /// <summary>It has state and has lost what it voted.</summary>
    Forgetful = 3,
}

/// <summary>
/// Forming a hub is a one-time act: a member without data takes part only after every configured member has said, while this
/// process runs, that it has none either. Members ask each other on their Raft endpoints before Raft listens there. Who asks says
/// of itself that it is empty; so a member that was asked knows, and need not get its own question through before the asker has
/// gone on to Raft.
///
/// The answer can be lost, and who answered may be a member of the new hub when it is asked again. It says once more that they formed the hub together, if the
/// question comes from the same run of the asker: that cannot have voted and lost its disk since.
///
/// Crash safety: the list of members is on disk before this member first takes part. A crash before it leaves an empty member, which
/// the others, once formed, refuse; it needs repair then, because nobody can tell such a member from one that lost its disk.
/// </summary>
internal sealed partial class ClusterBootstrap(
    NodeId self, IReadOnlyList<HubMember> members, MemberStorage storage, TimeProvider time, ILogger logger, Func<HubMember, IPEndPoint> listenAt,
    PeerTransport? transport)
{
    private const byte Empty = 1;
    private const int MaxBytes = 128;
    private const int RunBytes = 16;

    private static readonly TimeSpan AskPeriod = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReportPeriod = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, Word> _empty = [];

    // Have said that they are empty, and may not have got the answer yet.
    private readonly Dictionary<NodeId, Word> _askers = [];

    private static ReadOnlySpan<byte> Magic => "QSFORM1\n"u8;

    /// <summary>As <see cref="RaftNodeOptions.Lookup"/>.</summary>
    public HostLookup Lookup { get; init; } = Dns.GetHostAddressesAsync;

    /// <summary>Random: another one at each start of this member. Without one it is not told again what it did not hear.</summary>
    public UInt128 Run { get; init; }

    /// <summary>Highest feature level that this member applies.</summary>
    public int SupportedLevel { get; init; } = EntryApplier.SupportedFeatureLevel;

    /// <summary>The highest feature level that all members of a new hub can apply. The first one where neither this process nor one before has heard all of them.</summary>
    public int CommonLevel
    {
        get
        {
            lock (_gate)
            {
                return _empty.Count < members.Count - 1
                    ? Math.Min(ReadLevel() ?? EntryApplier.FirstFeatureLevel, SupportedLevel)
                    : _empty.Values.Select(word => word.Level).Append(SupportedLevel).Min();
            }
        }
    }

    // Members tell each other once, and may all be started again before one of them leads.
    private string LevelPath => Path.Combine(storage.Location, "level");

    private int? ReadLevel() =>
        File.Exists(LevelPath) && int.TryParse(File.ReadAllText(LevelPath), NumberStyles.AllowTrailingWhite, CultureInfo.InvariantCulture, out var level) ? level : null;

    private IPEndPoint Endpoint => listenAt(members.First(member => member.Node == self));

    /// <summary>
    /// Finds out how this node stands to its hub, and forms the hub where that was not done before. Waits for members that do not
    /// answer, as long as it takes.
    /// </summary>
    public async Task<MemberStanding> JudgeAsync(StoreProgress progress, CancellationToken cancellation)
    {
        if (storage.Contains(self))
        {
            return MemberStanding.Member;
        }

        if (progress.AppliedIndex != LogIndex.None)
        {
            return MemberStanding.Forgetful;
        }

        if (!progress.Cluster.IsNone || storage.Members is not null || (members.Count > 1 && !await AgreeAsync(cancellation).ConfigureAwait(false)))
        {
            return MemberStanding.Newcomer;
        }

        // In this order: once the members are on disk nobody asks again.
        Directory.CreateDirectory(storage.Location);
        DurableFile.Replace(LevelPath, Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{CommonLevel}\n")));
        storage.Form();
        LogFormed(members.Count);
        return MemberStanding.Member;
    }

    /// <summary>True when all members have said that they are empty; false where one of them was formed without this one.</summary>
    private async Task<bool> AgreeAsync(CancellationToken cancellation)
    {
        using var listener = new TcpListener(Endpoint);
        RaftNetwork.AcceptBoth(listener.Server, Endpoint);
        listener.Start();
        using var done = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var answering = AnswerAsync(listener, done.Token);
        try
        {
            var reported = time.GetTimestamp();
            while (Missing() is { Count: > 0 } missing)
            {
                var answers = await Task.WhenAll(missing.Select(member => AskAsync(member, done.Token))).ConfigureAwait(false);
                if (Array.Find(answers, answer => answer is not null) is { } formed)
                {
                    LogFormedWithout(formed.Node, formed.EndpointText);
                    return false;
                }

                if (time.GetElapsedTime(reported) > ReportPeriod)
                {
                    reported = time.GetTimestamp();
                    LogWaiting(string.Join(", ", Missing().Select(member => member.Node)));
                }

                await Task.Delay(AskPeriod, time, done.Token).ConfigureAwait(false);
            }

            return true;
        }
        finally
        {
            // Order matters: who answers is told to end, and has ended, before the listener is taken from under it.
            await done.CancelAsync().ConfigureAwait(false);
            await answering.ConfigureAwait(false);
            listener.Stop();
        }
    }

    private List<HubMember> Missing()
    {
        lock (_gate)
        {
            return [.. members.Where(member => member.Node != self && !_empty.ContainsKey(member.Node))];
        }
    }

    private void NoteEmpty(Word word)
    {
        lock (_gate)
        {
            if (word.Node != self && members.Any(member => member.Node == word.Node))
            {
                _empty[word.Node] = word;
            }
        }
    }

    /// <summary>Asks one member; what does not answer is asked again later. Returns it where it was formed already.</summary>
    private async Task<HubMember?> AskAsync(HubMember member, CancellationToken cancellation)
    {
        try
        {
            return await AskAsync(member, transport, cancellation).ConfigureAwait(false);
        }
        catch (NoTlsException)
        {
            return transport!.AllowsPlain ? await AskAsync(member, transport: null, cancellation).ConfigureAwait(false) : null;
        }
    }

    private async Task<HubMember?> AskAsync(HubMember member, PeerTransport? transport, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(AskTimeout, time);
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, limit.Token);
        Word? answered;
        try
        {
            using var client = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            await client.ConnectAsync(await Lookup.FindAsync(member.Address, bound.Token).ConfigureAwait(false), member.Endpoint.Port, bound.Token).ConfigureAwait(false);
            var stream = await PeerStream.ConnectAsync(client, transport, RaftNetwork.JudgeMember, bound.Token).ConfigureAwait(false);
            await using var closing = stream.ConfigureAwait(false);
            await stream.WriteAsync(Message(), bound.Token).ConfigureAwait(false);
            answered = await ReadAsync(stream, bound.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or IOException and not NoTlsException or OperationCanceledException)
        {
            // Nobody there, or on the way from here to Raft.
            return null;
        }

        if (answered is { } word && word.Node == member.Node)
        {
            NoteEmpty(word);
            return null;
        }

        // It listens and speaks another language: it has formed already.
        return IsFormedWithoutThis(member) ? member : null;
    }

    /// <summary>
    /// Of a member that has formed. Where it has asked this one, it formed with it: it can be done before the answer to it is noted here.
    /// </summary>
    private bool IsFormedWithoutThis(HubMember member)
    {
        lock (_gate)
        {
            if (_askers.TryGetValue(member.Node, out var word))
            {
                _empty[member.Node] = word;
            }

            return !_empty.ContainsKey(member.Node);
        }
    }

    private void NoteAsker(Word word)
    {
        lock (_gate)
        {
            _askers[word.Node] = word;
        }
    }

    private async Task AnswerAsync(TcpListener listener, CancellationToken cancellation)
    {
        try
        {
            while (true)
            {
                using var client = await listener.AcceptTcpClientAsync(cancellation).ConfigureAwait(false);
                using var limit = new CancellationTokenSource(AskTimeout, time);
                using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, limit.Token);
                try
                {
                    if (await PeerStream.AcceptAsync(client.Client, transport, RaftNetwork.JudgeMember, LogRefused, bound.Token).ConfigureAwait(false) is not { } stream)
                    {
                        continue;
                    }

                    await using var closing = stream.ConfigureAwait(false);
                    try
                    {
                        if (await ReadAsync(stream, bound.Token).ConfigureAwait(false) is { } asker)
                        {
                            NoteAsker(asker);
                            await stream.WriteAsync(Message(), bound.Token).ConfigureAwait(false);

                            // Not before: this member goes on to Raft when it knows all, and the asker would take it for one of an older hub.
                            NoteEmpty(asker);
                        }
                    }
                    catch (OperationCanceledException)
                    {
                        // An end in order is what a member of an older hub answers. One that had no time for an answer resets, and is asked again.
                        client.Client.LingerState = new(true, 0);
                        client.Client.Dispose();
                        throw;
                    }
                }
                catch (Exception e) when (e is SocketException or IOException || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
                {
                    // The asker is gone, or is none.
                }
            }
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException or ObjectDisposedException)
        {
            // All is known, or the process stops.
        }
    }

    /// <summary>After the hub was formed: what a member hears that asks whether it is new. Empty where the hub was not formed with this run of it.</summary>
    public ReadOnlyMemory<byte> AnswerFormed(ReadOnlyMemory<byte> question)
    {
        lock (_gate)
        {
            return TryParse(question.Span, out var word) == OperationStatus.Done && word is { } asker && asker.Run != 0
                && (_empty.GetValueOrDefault(asker.Node).Run == asker.Run || _askers.GetValueOrDefault(asker.Node).Run == asker.Run)
                    ? Message()
                    : default;
        }
    }

    /// <summary>"I am this member, and empty": question and answer alike.</summary>
    private byte[] Message()
    {
        Span<byte> run = stackalloc byte[RunBytes];
        var writer = new ByteWriter(MaxBytes);
        writer.WriteRaw(Magic);
        writer.WriteByte(Empty);
        writer.WriteBytes(Encoding.ASCII.GetBytes(self.Value));
        writer.WriteByte((byte)SupportedLevel);
        BinaryPrimitives.WriteUInt128LittleEndian(run, Run);
        writer.WriteRaw(run);
        return writer.ToArray();
    }

    /// <summary>What the other side says of itself, where it says that it is empty; null where it speaks something else.</summary>
    private static async Task<Word?> ReadAsync(Stream stream, CancellationToken cancellation)
    {
        var buffer = new byte[MaxBytes];
        for (var length = 0; length < buffer.Length;)
        {
            var read = await stream.ReadAsync(buffer.AsMemory(length), cancellation).ConfigureAwait(false);
            length += read;
            switch (TryParse(buffer.AsSpan(0, length), out var word))
            {
                case OperationStatus.Done:
                    return word;
                case OperationStatus.InvalidData:
                    return null;
            }

            if (read == 0)
            {
                return null;
            }
        }

        return null;
    }

    /// <summary>Whether the first bytes of a connection are what a member without data asks.</summary>
    /// <param name="asker">Null where its name has not arrived yet.</param>
    internal static bool IsQuestion(ReadOnlySpan<byte> first, out NodeId? asker)
    {
        var status = TryParse(first, out var word);
        asker = word?.Node;
        return status != OperationStatus.InvalidData;
    }

    private static OperationStatus TryParse(ReadOnlySpan<byte> received, out Word? word)
    {
        word = null;
        var magic = Math.Min(received.Length, Magic.Length);
        if (!received[..magic].SequenceEqual(Magic[..magic]) || received.StartsWith(MemberCard.Question))
        {
            return OperationStatus.InvalidData;
        }

        var end = Magic.Length + 2;
        if (received.Length < end || received.Length < (end += received[Magic.Length + 1]))
        {
            return OperationStatus.NeedMoreData;
        }

        if (received[Magic.Length] != Empty || !NodeId.TryParse(Encoding.ASCII.GetString(received[(Magic.Length + 2)..end]), out var node))
        {
            return OperationStatus.InvalidData;
        }

        // The first builds say no more.
        var rest = received[end..];
        word = rest.Length > RunBytes ? new(node, rest[0], BinaryPrimitives.ReadUInt128LittleEndian(rest[1..])) : new(node, EntryApplier.FirstFeatureLevel, default);
        return OperationStatus.Done;
    }

    /// <summary>What a member without data says of itself.</summary>
    /// <param name="Level">Highest feature level that it can apply.</param>
    /// <param name="Run">Another one after each start; none of the first builds.</param>
    private readonly record struct Word(NodeId Node, int Level, UInt128 Run);

    [LoggerMessage(1, LogLevel.Information, "Waiting for the initial hub members; no response from {Missing}")]
    private partial void LogWaiting(string missing);

    [LoggerMessage(2, LogLevel.Information, "Hub bootstrapped with {Count} members")]
    private partial void LogFormed(int count);

    [LoggerMessage(4, LogLevel.Warning, "Refused another node while waiting for the initial hub members: {Why}")]
    private partial void LogRefused(string why);

    [LoggerMessage(3, LogLevel.Warning, "This node has no data, but {Node} ({Endpoint}) belongs to an initialised hub")]
    private partial void LogFormedWithout(NodeId node, string endpoint);
}
