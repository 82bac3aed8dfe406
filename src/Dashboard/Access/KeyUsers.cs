using Microsoft.Extensions.Logging;
using Quicksilver.Core;

namespace Quicksilver.Dashboard;

/// <summary>
/// The people who sign in with a key. If they come from a file, each request reads it, so that a removed person loses access at once.
/// Safe for concurrent use.
/// </summary>
internal sealed partial class KeyUsers(DashboardOptions options, TimeProvider time, ILogger<KeyUsers> logger)
{
    /// <summary>How long the last users stay after the file was last read, if it is missing: editors move a file away to save it.</summary>
    private static readonly TimeSpan s_grace = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();

    /// <summary>Null for a pipe too, such as that of a shell's process substitution, because it can be read only once.</summary>
    private readonly string? _file = options.UsersFile is { } path && !FileKind.IsSpecial(path) ? path : null;
    private IReadOnlyList<DashboardUser>? _users;
    private string? _text;
    private long _readAt = time.GetTimestamp();
    private volatile bool _isUnreadable;

    public IReadOnlyList<DashboardUser> Current
    {
        get
        {
            lock (_gate)
            {
                if (_file is not null)
                {
                    Read(_file);
                }

                return _users ?? [.. options.Users];
            }
        }
    }

    /// <summary>True if <see cref="Current"/> is empty because the last version of the file could not be read.</summary>
    public bool IsUnreadable => _isUnreadable;

    private void Read(string file)
    {
        try
        {
            var text = TextFile.Read(file, isStrict: false);
            (_readAt, _isUnreadable) = (time.GetTimestamp(), false);
            if (text != _text)
            {
                // An invalid line admits no user, but does not lock the others out.
                (_text, _users) = (text, DashboardUser.Parse(text, (line, problem) => LineIgnored(logger, line, file, problem)));
            }
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException && time.GetElapsedTime(_readAt) < s_grace)
        {
            // The time counts from the last read, because the file may have been deleted long before this request.
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            if (!_isUnreadable)
            {
                Unreadable(logger, file, e.Message);
            }

            // This version of the file may have removed anybody.
            (_text, _users, _isUnreadable) = (null, [], true);
        }
    }

    [LoggerMessage(2, LogLevel.Warning, "Ignoring line {Line} of the users file '{File}', because it {Problem}. Correct that line")]
    private static partial void LineIgnored(ILogger logger, int line, string file, string problem);

    [LoggerMessage(4, LogLevel.Error, "Cannot read the users file '{File}', so no key is accepted. {Cause} Let the dashboard read the file")]
    private static partial void Unreadable(ILogger logger, string file, string cause);
}
