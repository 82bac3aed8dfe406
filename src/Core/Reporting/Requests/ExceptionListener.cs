using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;

namespace Quicksilver.Core;

/// <summary>
/// Keeps a sample of the exceptions that the runtime raises, whoever catches them. The thread that throws only stores a reference. The
/// stack is read for the report, when it reaches from the throw to the catch. One thread at a time may read.
/// </summary>
internal sealed class ExceptionListener : IDisposable
{
    /// <summary>How many kinds one report carries.</summary>
    public const int MaxKinds = 16;

    /// <summary>Exceptions are grouped by type and operation, so that a flood in one group does not crowd the others out.</summary>
    private const int Groups = 16;

    private const int SamplesOfGroup = 32;

    private static WeakReference? s_firstHost;
    private static volatile bool s_hasSeveralHosts;

    private readonly Exception?[] _samples = new Exception?[Groups * SamplesOfGroup];
    private readonly int[] _thrown = new int[Groups];
    private readonly AsyncLocal<OpenRequest?> _current;

    /// <summary>It goes into the hashes that stand for chance, so that each report has another sample.</summary>
    private int _reads;

    private ExceptionListener(AsyncLocal<OpenRequest?> current) => _current = current;

    /// <param name="host">The same object for all keyspaces of a host.</param>
    public static ExceptionListener Start(object? host, AsyncLocal<OpenRequest?> current)
    {
        if (Interlocked.CompareExchange(ref s_firstHost, new(host), null) is { } first && first.Target != host)
        {
            s_hasSeveralHosts = true;
        }

        var listener = new ExceptionListener(current);
        AppDomain.CurrentDomain.FirstChanceException += listener.OnThrown;
        return listener;
    }

    /// <summary>The kinds of exceptions that were thrown since the last call.</summary>
    public string[] Read()
    {
        // Each await throws the same exception again.
        var sample = new HashSet<Exception>(ReferenceEqualityComparer.Instance);
        for (var i = 0; i < _samples.Length; i++)
        {
            if (Interlocked.Exchange(ref _samples[i], null) is { } exception)
            {
                sample.Add(exception);
            }
        }

        Array.Clear(_thrown);
        _reads++;
        var kinds = sample.Select(ExceptionKind.Of).OfType<string>().Distinct().OrderBy(kind => HashCode.Combine(kind, _reads));
        return [.. kinds.Take(MaxKinds)];
    }

    public void Dispose() => AppDomain.CurrentDomain.FirstChanceException -= OnThrown;

    /// <summary>Invariant: it neither throws, nor waits, nor runs code of the application.</summary>
    private void OnThrown(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        // Only a request tells to which of several hosts an exception belongs. A timeout of HttpClient looks like a cancellation.
        var (exception, request) = (thrown.Exception, _current.Value);
        if ((request is null && s_hasSeveralHosts)
            || exception is OutOfMemoryException or OperationCanceledException { InnerException: not TimeoutException })
        {
            return;
        }

        var hash = HashCode.Combine(RuntimeHelpers.GetHashCode(exception.GetType()), RuntimeHelpers.GetHashCode(request?.Operation));
        var group = (int)((uint)hash % Groups);
        var earlier = (Interlocked.Increment(ref _thrown[group]) - 1) & int.MaxValue;
        var slot = earlier < SamplesOfGroup ? earlier : (HashCode.Combine(earlier, _reads) & int.MaxValue) % earlier;
        if (slot < SamplesOfGroup)
        {
            Volatile.Write(ref _samples[(group * SamplesOfGroup) + slot], exception);
        }
    }
}
