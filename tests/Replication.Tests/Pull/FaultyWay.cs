using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replication.Tests;

/// <summary>
/// A way that loses, repeats, reorders, damages and mixes up pages. It numbers its own requests to the source, so that what
/// the child sees is wrong although the source is right.
/// </summary>
internal sealed class FaultyWay(ILogSource source, int seed) : ILogSource, IDisposable
{
    public const int Kinds = 8;

    private readonly Random _random = new(seed);
    private readonly SemaphoreSlim _turn = new(1);
    private readonly Dictionary<int, int> _faults = Enumerable.Range(0, Kinds).ToDictionary(kind => kind, _ => 0);
    private readonly Queue<LogPage> _held = new();
    private LogPage? _last;
    private long _number;
    private long _session;

    public IReadOnlyDictionary<int, int> Faults => _faults;

    public ValueTask<SourceDescription> DescribeAsync(CancellationToken cancellation) => source.DescribeAsync(cancellation);

    public async ValueTask<OpenPullAnswer> OpenAsync(OpenPullRequest request, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation);
        try
        {
            var answer = await source.OpenAsync(request, cancellation);
            (_number, _session) = (0, answer.Session);
            _held.Clear();
            return answer;
        }
        finally
        {
            _turn.Release();
        }
    }

    public async ValueTask<LogPage> NextAsync(NextPageRequest request, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation);
        try
        {
            return await Answer(request, cancellation);
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task<LogPage> Answer(NextPageRequest request, CancellationToken cancellation)
    {
        if (request.Session != _session)
        {
            return await source.NextAsync(request, cancellation);
        }

        if (_held.TryDequeue(out var held))
        {
            return held;
        }

        var page = await Fetch(request, cancellation);
        if (page.Records.Length == 0 || _random.Next(3) > 0)
        {
            return page;
        }

        var kind = _random.Next(Kinds);
        _faults[kind]++;
        switch (kind)
        {
            case 0:
                throw new IOException("The answer was lost.");
            case 1:
                return await Fetch(request, cancellation);
            case 2:
                _held.Enqueue(page);
                return page;
            case 3:
                _held.Enqueue(page);
                return await Fetch(request, cancellation);
            case 4:
                var damaged = page.Records.Memory.ToArray();
                damaged[_random.Next(damaged.Length)] ^= (byte)(1 << _random.Next(8));
                return page with { Records = new(damaged) };
            case 5:
                return page with { Status = PageStatus.SessionLost };
            case 6:
                return page with { Records = new(page.Records.Memory[..^1]) };
            default:
                var old = _last ?? page;
                _last = page;
                return old;
        }
    }

    private ValueTask<LogPage> Fetch(NextPageRequest request, CancellationToken cancellation) =>
        source.NextAsync(request with { Number = _number++ }, cancellation);

    public void Dispose() => _turn.Dispose();
}
