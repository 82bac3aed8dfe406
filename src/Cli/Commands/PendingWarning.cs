namespace Quicksilver.Cli.Commands;

/// <summary>A warning about a change, whose text may become known only after the commit.</summary>
/// <param name="text">Its result is null if there is nothing to warn of.</param>
internal sealed class PendingWarning(Task<string?> text)
{
    public async Task PrintAsync(Invocation run)
    {
        try
        {
            if (await text is { } warning)
            {
                run.Warn(warning);
            }
        }
        catch (OperationCanceledException)
        {
            // The change is committed, so the command must still report its success.
        }
    }
}
