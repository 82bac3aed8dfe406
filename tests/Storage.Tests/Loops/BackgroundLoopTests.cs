using Microsoft.Extensions.Time.Testing;
using Quicksilver.Testing;

namespace Quicksilver.Storage.Tests;

/// <summary>Goal: only a stop ends a loop, and its failures are told without flooding. Method: steps that throw, and fake time.</summary>
public sealed class BackgroundLoopTests : IDisposable
{
    private readonly FakeTimeProvider _time = new();
    private readonly LogLines _log = new();
    private readonly NodeLoops _node = new();
    private readonly BackgroundLoop _loop;
    private int _steps;

    public BackgroundLoopTests() => _loop = new(LoopKind.Expiry, TimeSpan.FromSeconds(1), _time, _log);

    private void Start(Func<int, Exception?> failure) => _loop.Start(_node, _ => failure(++_steps) is { } e ? throw e : Task.CompletedTask);

    private void Pass(int seconds)
    {
        for (var i = 0; i < seconds; i++)
        {
            _time.Advance(TimeSpan.FromSeconds(1));
        }
    }

    [Theory]
    [InlineData(typeof(FormatException))]
    [InlineData(typeof(OperationCanceledException))]
    [InlineData(typeof(OutOfMemoryException))]
    public void A_loop_counts_as_failing_from_its_third_failure_until_a_step_works(Type type)
    {
        Start(step => step <= 150 ? (Exception?)Activator.CreateInstance(type, "secret") : null);
        Pass(2);
        Assert.Null(_loop.Failure);
        Pass(1);
        Assert.Equal((TimeSpan.FromSeconds(2), type.Name), _loop.Failure);
        Pass(150);
        Assert.Null(_loop.Failure);
        Assert.Equal([true, true, true, false], _log.Lines.Select(line => line.Contains(type.Name, StringComparison.Ordinal)));
        Assert.True(_log.Has("'expiry' works again") && !_log.Has("secret"));
    }

    [Fact]
    public void Only_a_loop_without_any_good_step_for_minutes_is_stuck()
    {
        var stuck = 0;
        _loop.OnStuck = _ => throw new InvalidOperationException($"Call {++stuck} must not end the loop.");
        Start(step => step <= 600 && step % 5 == 0 ? null : new StorageException(StorageFault.Corrupt, "A row is corrupted."));
        Pass(600);
        Assert.Equal((0, 20), (stuck, _log.Lines.Count));
        Assert.True(_log.Has("A row is corrupted."));
        Pass(700);
        Assert.Equal(2, stuck);
    }

    [Fact]
    public async Task Steps_do_not_overlap_and_a_stop_waits_for_the_running_one()
    {
        TaskCompletionSource<TimeSpan>[] ends = [new(), new()];
        _loop.Start(_node, TimeSpan.MaxValue, _ => new(ends[_steps++].Task));
        _time.Advance(TimeSpan.FromDays(100));
        Assert.Equal(0, _steps);
        _loop.Wake();
        _loop.Wake();
        Assert.Equal(1, _steps);
        ends[0].SetResult(TimeSpan.MaxValue);
        await Eventually.TrueAsync(() => _steps == 2, "the step of the second wake", TestContext.Current.CancellationToken);

        var stopping = _loop.DisposeAsync();
        Assert.True(_loop.Stopping.IsCancellationRequested && !stopping.IsCompleted);
        ends[1].SetException(new ObjectDisposedException("store"));
        await stopping;
        Pass(5);
        Assert.Equal((2, 0, 0), (_steps, _log.Lines.Count, _node.Running.Count()));
    }

    public void Dispose()
    {
        _loop.Dispose();
        _log.Dispose();
    }
}
