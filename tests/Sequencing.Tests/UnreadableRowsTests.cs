using Microsoft.Extensions.Time.Testing;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing.Tests;

/// <summary>Goal: damage that a sweeper finds again and again does not flood the log. Method: fake time.</summary>
public sealed class UnreadableRowsTests
{
    private static readonly StorageException Damage = new(StorageFault.Corrupt, "A row is corrupted.");

    private readonly FakeTimeProvider _time = new();
    private readonly RecordedLogger _log = new();

    [Fact]
    public void Damage_that_stays_is_told_once_a_minute()
    {
        var rows = new UnreadableRows(_time, _log);
        for (var second = 0; second < 120; second++)
        {
            rows.Warn(Damage);
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(2, _log.Lines.Count);
    }
}
