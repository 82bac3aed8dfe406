namespace Quicksilver.Model;

/// <summary>The version of the running program.</summary>
internal static class BuildVersion
{
    /// <summary>Such as <c>0.8.0</c>.</summary>
    public static string Number { get; } = typeof(BuildVersion).Assembly.GetName().Version!.ToString(3);

    /// <summary>The first eight digits. A library, and a build outside of a git clone, have no commit.</summary>
    public static string? Commit { get; } = AppContext.GetData("Quicksilver.Commit") is string { Length: >= 8 } id ? id[..8] : null;

    /// <summary>Such as <c>0.8.0+7ce1909a</c>.</summary>
    public static string Text { get; } = Format(Number, Commit);

    public static string Format(string number, string? commit) => commit is null ? number : $"{number}+{commit}";
}
