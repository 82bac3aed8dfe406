using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;

namespace Quicksilver.Core;

/// <summary>The calls into the C library that concern users. Linux only.</summary>
[SuppressMessage("Interoperability", "SYSLIB1054", Justification = "Generated calls need unsafe code, which this package does not allow.")]
internal static class UserCalls
{
    /// <summary>The archives are for x64 and arm64, which number some calls and flags differently.</summary>
    public static bool IsArm => RuntimeInformation.ProcessArchitecture == Architecture.Arm64;

    /// <summary>The library's setgroups would change all threads.</summary>
    public static bool SetThreadGroups(uint[] groups) =>
        (IsArm || RuntimeInformation.ProcessArchitecture == Architecture.X64) && Call(IsArm ? 159 : 116, groups.Length, groups) == 0;

    [DllImport("libc", EntryPoint = "getpwnam_r")]
    public static extern int FindUser(byte[] name, [Out] byte[] entry, [Out] byte[] texts, nuint size, out nint found);

    [DllImport("libc", EntryPoint = "getgroups")]
    public static extern int GetGroups(int count, [Out] uint[] groups);

    /// <summary>For this thread. A user other than root also takes away root's right to use all files.</summary>
    [DllImport("libc", EntryPoint = "setfsuid")]
    public static extern uint SetFileUser(uint user);

    [DllImport("libc", EntryPoint = "setfsgid")]
    public static extern uint SetFileGroup(uint group);

    /// <summary>For all threads, and for good.</summary>
    public static bool Become(uint user, uint group) => SetGroups(0, []) == 0 && SetGroup(group) == 0 && SetUser(user) == 0;

    [DllImport("libc", EntryPoint = "geteuid")]
    public static extern uint GetUser();

    [DllImport("libc", EntryPoint = "fchownat", SetLastError = true)]
    public static extern int ChangeOwner(int directory, byte[] path, uint user, uint group, int flags);

    [DllImport("libc", EntryPoint = "setgroups", SetLastError = true)]
    private static extern int SetGroups(nuint count, uint[] groups);

    [DllImport("libc", EntryPoint = "setgid", SetLastError = true)]
    private static extern int SetGroup(uint group);

    [DllImport("libc", EntryPoint = "setuid", SetLastError = true)]
    private static extern int SetUser(uint user);

    [DllImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static extern nint Call(nint number, nint count, uint[] groups);
}
