using Microsoft.Extensions.Primitives;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>The keys of a keyspace or a prefix in memory, with parsed values. It follows their changes by itself. Thread-safe.</summary>
/// <typeparam name="T">The type of the values. All readers share them, so it should be immutable.</typeparam>
public interface ITable<T>
{
    /// <summary>
    /// The newest state. Keep it in a variable to read several keys of one revision. Throws <see cref="QuicksilverException"/> with
    /// Unavailable if the table has not loaded yet.
    /// </summary>
    TableState<T> Current { get; }

    /// <summary>True from the first load on.</summary>
    bool IsLoaded { get; }

    /// <summary>Why the table has not loaded or may lack changes; null while it is current.</summary>
    string? Problem { get; }

    /// <summary>
    /// Waits for a state that has a revision, such as that of a write or of another table. It has no time limit of its own. For a write
    /// to <c>NAME.next</c> of a staged keyspace, it waits until the rollout brings that write to the table.
    /// </summary>
    /// <exception cref="QuicksilverException">
    /// NotRolledOut if a staged write is held, taken back or discarded. ForeignPosition if the hub is restored during the call.
    /// </exception>
    /// <param name="revision">By default, any state will do.</param>
    ValueTask<TableState<T>> WaitForAsync(Revision revision = default, CancellationToken cancellation = default);

    /// <summary>
    /// Calls a listener after each later change, one call at a time. It runs on the task scheduler of the caller: that of the grain
    /// if a grain registers it, and otherwise on the thread pool. Changes that arrive during a call are
    /// combined into the next one. If a call throws, that is logged, and its keys come again: with the next change, or
    /// after a growing pause. Dispose of the result to end the calls.
    /// </summary>
    IDisposable OnChange(Action<TableChange<T>> listener);

    /// <inheritdoc cref="OnChange(Action{TableChange{T}})"/>
    IDisposable OnChange(Func<TableChange<T>, Task> listener);

    /// <summary>
    /// Returns a token for the next change. Take it before you read <see cref="Current"/>, so that you miss none. A callback that a
    /// grain registers runs on the scheduler of that grain.
    /// </summary>
    IChangeToken GetChangeToken();
}
