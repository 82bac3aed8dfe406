namespace Quicksilver.Model;

/// <summary>The version of the running program.</summary>
internal static class BuildVersion
{
    /// <summary>Such as <c>0.8.0+7ce1909a</c>. A library, and a build outside of a git clone, have no commit.</summary>
    public static string Text { get; } = typeof(BuildVersion).Assembly.GetName().Version!.ToString(3)
        + (AppContext.GetData("Quicksilver.Commit") is string { Length: >= 8 } commit ? $"+{commit[..8]}" : "");
}
