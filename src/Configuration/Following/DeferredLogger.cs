using Microsoft.Extensions.Logging;

namespace Quicksilver.Configuration;

/// <summary>Configuration is loaded before the host has logging. This keeps the first messages until then.</summary>
internal sealed class DeferredLogger : ILogger
{
    private const int MaxWaiting = 100;

    private readonly List<Action<ILogger>> _waiting = [];
    private ILogger? _target;

    public void Attach(ILogger target)
    {
        lock (_waiting)
        {
            _target = target;
            _waiting.ForEach(log => log(target));
            _waiting.Clear();
        }
    }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        lock (_waiting)
        {
            if (_target is not null)
            {
                _target.Log(logLevel, eventId, state, exception, formatter);
            }
            else if (_waiting.Count < MaxWaiting)
            {
                _waiting.Add(target => target.Log(logLevel, eventId, state, exception, formatter));
            }
        }
    }
}
