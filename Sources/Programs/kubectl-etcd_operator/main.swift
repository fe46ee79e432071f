import KubectlPlugin

await Plugin.main()
