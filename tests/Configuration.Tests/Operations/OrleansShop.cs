using System.Runtime.CompilerServices;

namespace OrleansShop;

/// <summary>The code of an application whose namespace starts with the name of a framework.</summary>
internal static class Till
{
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static void Open() => throw new FormatException();
}
