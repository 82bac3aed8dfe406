using Microsoft.Extensions.Logging;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// The people who sign in with a key. If they come from a file, each request reads it, so that a removed person loses access at once.
/// Safe for concurrent use.
/// </summary>
internal sealed partial class KeyUsers(DashboardOptions options, ILogger<KeyUsers> logger)
{
    private readonly Lock _gate = new();

    /// <summary>Null for a pipe too, such as that of a shell's process substitution, because it can be read only once.</summary>
    private readonly string? _file = options.UsersFile is { } path && !FileKind.IsSpecial(path) ? path : null;
    private IReadOnlyList<DashboardUser>? _users;
    private string? _text;
    private bool _isMissing;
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
            (_isMissing, _isUnreadable) = (false, false);
            if (text != _text)
            {
                // An invalid line admits no user, but does not lock the others out.
                (_text, _users) = (text, DashboardUser.Parse(text, (line, problem) => LineIgnored(logger, line, file, problem)));
            }
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            // The last version stays in force: editors move a file away to save it, and scripts delete a temporary one after the start.
            if (!_isMissing && !_isUnreadable)
            {
                Missing(logger, file);
            }

            _isMissing = true;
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

    [LoggerMessage(3, LogLevel.Warning, "The users file '{File}' is missing, so its last users keep access. To remove them, create it empty")]
    private static partial void Missing(ILogger logger, string file);

    [LoggerMessage(4, LogLevel.Error, "Cannot read the users file '{File}', so no key is accepted. {Cause} Let the dashboard read the file")]
    private static partial void Unreadable(ILogger logger, string file, string cause);
}
