/// <summary>The work of every application. A setting with the name of an operation breaks that operation.</summary>
public sealed class Shop(IConfiguration settings)
{
    /// <summary>Returns false if the caller must be refused.</summary>
    public Task<bool> ServeAsync(string operation) => settings[operation] switch
    {
        "throws" => throw new InvalidOperationException(),
        "hangs" => new TaskCompletionSource<bool>().Task,
        var other => Task.FromResult(other != "refuses"),
    };
}
