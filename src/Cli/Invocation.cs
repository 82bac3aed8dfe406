using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Api;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Rollouts;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli;

/// <summary>What one run of a command works with: the client, and where results and messages go.</summary>
internal sealed class Invocation : IAsyncDisposable
{
    private static readonly JsonWriterOptions JsonOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly ArrayBufferWriter<byte> _line = new();
    private readonly CancellationTokenSource _end;
    private readonly Lazy<QuicksilverClient> _client;
    private readonly long _began;
    private AdminRelay? _relay;
    private bool _endsWithReader;

    public Invocation(IReadOnlyList<string> gateways, bool json, TimeSpan deadline, Surroundings around)
    {
        Gateways = gateways;
        Json = json;
        Deadline = deadline;
        Around = around;
        _began = Time.GetTimestamp();
        _end = CancellationTokenSource.CreateLinkedTokenSource(around.Interrupted);
        Cancellation = _end.Token;
        _client = new(() =>
        {
            var options = ClientOptions();
            foreach (var gateway in gateways)
            {
                options.Gateways.Add(gateway);
            }

            return new(options, Time, NullLoggerFactory.Instance);
        });
    }

    public IReadOnlyList<string> Gateways { get; }

    /// <inheritdoc cref="AdminConnection.Remembered"/>
    public RememberedGateways? Remembered { get; init; }

    /// <summary>The certificate to connect with, or null.</summary>
    public string? Certificate { get; init; }

    /// <summary>The file with the credentials of a principal to connect with, or null. <see cref="Gateways"/> are HTTP ports then.</summary>
    public string? Credentials { get; init; }

    /// <summary>The token of an outside issuer to connect with, or null. As <see cref="Credentials"/> otherwise.</summary>
    public OutsideIdentity? Token { get; init; }

    public bool IsOfPrincipal => Credentials is not null || Token is not null;

    /// <summary>True for a cluster without security. The rights of a certificate may be limited.</summary>
    public bool HasAllRights => !IsOfPrincipal && Certificate is null;

    /// <summary>One JSON object per line on standard output, and nothing else there.</summary>
    public bool Json { get; }

    /// <summary>How long one operation may take; to be set before the client is used.</summary>
    public TimeSpan Deadline { get; set; }

    /// <summary>The clock of <see cref="Deadline"/>, for whatever connects to the cluster.</summary>
    public TimeProvider Time { get; } = new StartClock(TimeProvider.System);

    /// <summary>Whether a failure may be due to <see cref="Deadline"/>. Retries end early if no time is left for another pause.</summary>
    public bool MayHaveTimedOut => Time.GetElapsedTime(_began) >= Deadline / 2;

    public Surroundings Around { get; }

    public ErrorOutput Errors => Around.Messages;

    /// <summary>Cancelled by an interrupt and, where <see cref="EndWithReader"/> says so, when nobody reads any more.</summary>
    public CancellationToken Cancellation { get; }

    /// <summary>Whether nobody reads the output any more, and the command is to end by it.</summary>
    public bool IsReaderGone { get; private set; }

    public IQuicksilverClient Client => _client.Value;

    /// <inheritdoc cref="QuicksilverClient.Corrections"/>
    public TimeCorrections Corrections => _client.Value.Corrections;

    /// <summary>How to continue a command that has failed after some of its writes; null if it has written nothing.</summary>
    public string? Resumption { get; set; }

    public StagedWrites StagedWrites => field ??= new(this);

    public Stream Output => field ??= Around.OutputIsSeen ? new TerminalOutput(Around.Output) : Around.Output;

    /// <summary>Null unless <see cref="IsOfPrincipal"/>.</summary>
    public AdminRelay? Relay => _relay ??= IsOfPrincipal ? new(Gateways, () => OpenTokens()!, Time) : null;

    private IReadOnlyList<string> WalkedFrom => Relay?.ConnectedFirst ?? Gateways;

    public ClusterInspector Inspector => new(WalkedFrom, Time, NullLoggerFactory.Instance)
    {
        Timeout = Deadline, Certificate = Certificate, Relay = Relay, Remembered = Remembered,
    };

    public HubAdministrator HubAdministrator =>
        new(Gateways, Time, NullLoggerFactory.Instance) { Certificate = Certificate, Relay = Relay };

    /// <summary>Returns the session of <see cref="Client"/>, for a call that the client does not offer.</summary>
    public ValueTask<LinkSession> ConnectAsync() => _client.Value.WaitForConnectionAsync(Deadline, Cancellation);

    /// <summary>Throws <see cref="QuicksilverException"/> if a node says that the caller lacks a right.</summary>
    public async Task RequireAsync(Needs needs)
    {
        foreach (var operation in IsOfPrincipal ? needs.CheckedFirst : [])
        {
            await Relay!.RequireAsync(operation, Deadline, Cancellation);
        }
    }

    /// <summary>For a command that does more checks if it can use <see cref="Inspector"/>.</summary>
    public async Task<bool> MaySeeClusterAsync() => Relay is not { } relay || await relay.MaySeeAsync(Deadline, Cancellation);

    /// <summary>Null unless <see cref="IsOfPrincipal"/>. Owned by the caller.</summary>
    public TokenSource? OpenTokens() => ClientTokens.Open(ClientOptions(), Time, NullLoggerFactory.Instance);

    private QuicksilverClientOptions ClientOptions()
    {
        var options = new QuicksilverClientOptions { Deadline = Deadline, Certificate = Certificate, Credentials = Credentials };
        options.ReportState = false;
        Token?.ApplyTo(options);
        return options;
    }

    /// <summary>Owned by the caller.</summary>
    public AdminConnection Connect() =>
        new(WalkedFrom, Certificate, Time, NullLoggerFactory.Instance) { Relay = Relay, Remembered = Remembered };

    /// <summary>For a command that only reads: it ends as soon as its reader is gone. One that writes goes on, and its exit code tells how it went.</summary>
    public void EndWithReader()
    {
        _endsWithReader = true;
        StandardOutput.WatchReader(Around.Output, () =>
        {
            Around.Exit?.Invoke(ExitCodes.Ok);
            IsReaderGone = true;
            _ = _end.CancelAsync();
        });
    }

    /// <summary>Writes one line for people. Its control characters are escaped in a file or a pipe too, which may be the log of a job.</summary>
    public void WriteLine(string line) => WriteLines(Terminal.Line(line));

    /// <summary>Writes one line of data, with tabs between its cells. A file or a pipe gets the cells as they are.</summary>
    public void WriteRow(params IEnumerable<string> cells) =>
        WriteLines(string.Join('\t', Around.OutputIsSeen ? cells.Select(Terminal.Line) : cells));

    /// <summary>The caller passes each name in the text through <see cref="Terminal.Line"/>, because a name can have a line end.</summary>
    public void WriteLines(string lines) => Write(Encoding.UTF8.GetBytes(lines + "\n"));

    public void WriteJson(Action<Utf8JsonWriter> write)
    {
        // In one piece, so that lines of two processes do not mix in one file.
        _line.ResetWrittenCount();
        using (var writer = new Utf8JsonWriter(_line, JsonOptions))
        {
            writer.WriteStartObject();
            write(writer);
            writer.WriteEndObject();
        }

        _line.Write("\n"u8);
        Write(_line.WrittenSpan);
    }

    /// <summary>Writes to standard output at once.</summary>
    public void Write(ReadOnlySpan<byte> bytes)
    {
        try
        {
            Output.Write(bytes);
            Output.Flush();
        }
        catch (ReaderGoneException) when (!_endsWithReader)
        {
            // What was done is done, and its exit code says how.
        }
        catch (ReaderGoneException)
        {
            IsReaderGone = true;
            throw;
        }
    }

    /// <summary>Says how a commit ended; returns the exit code.</summary>
    /// <param name="unchanged">What to say to people if there was nothing to change.</param>
    public int Report(CommitResult result, string done, string? unchanged = null)
    {
        var outcome = result.Status switch
        {
            CommitStatus.Committed => "committed",
            CommitStatus.Unchanged => "unchanged",
            _ => "conditionFailed",
        };
        if (Json)
        {
            WriteJson(json =>
            {
                json.WriteString("outcome", outcome);
                json.WriteNumber(result.Status == CommitStatus.ConditionFailed ? "actualRevision" : "revision", result.Revision.Value);
                json.WriteString("operationId", result.OperationId.ToString());
            });
        }
        else
        {
            WriteLine(result.Status switch
            {
                CommitStatus.Committed => $"{done} at revision {result.Revision}",
                CommitStatus.Unchanged => unchanged ?? $"nothing to change at revision {result.Revision}",
                _ => result.Revision == Revision.None ? "condition failed: the key does not exist" : $"condition failed: the key is at revision {result.Revision}",
            });
        }

        return result.Status == CommitStatus.ConditionFailed ? ExitCodes.ConditionFailed : ExitCodes.Ok;
    }

    public async ValueTask DisposeAsync()
    {
        if (_client.IsValueCreated)
        {
            await _client.Value.DisposeAsync();
        }

        await (_relay?.DisposeAsync() ?? default);

        // Not the source: the thread that waits for the reader may cancel it still.
    }

    /// <summary>Reports what does not stop the command.</summary>
    public void Warn(string message) => Errors.WriteLine($"qs: warning: {message}");
}
