namespace Quicksilver.Testing.Tests;

/// <summary>Goal: the end of a test does not fail because something that it left behind still writes. Method: a thread makes files meanwhile.</summary>
public sealed class TempDirectoryTests
{
    [Fact]
    public async Task A_directory_that_is_still_written_to_is_deleted()
    {
        var directory = new TempDirectory();
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var writing = Task.Run(
            () =>
            {
                for (var i = 0; i < 5_000 && Directory.Exists(directory.Path); i++)
                {
                    try
                    {
                        File.WriteAllText(directory.Sub($"{i}"), "");
                    }
                    catch (DirectoryNotFoundException)
                    {
                        // Deleted: that is the end.
                    }

                    begun.TrySetResult();
                }
            },
            TestContext.Current.CancellationToken);
        await begun.Task;
        directory.Dispose();
        await writing;
        Assert.False(Directory.Exists(directory.Path));
    }
}
