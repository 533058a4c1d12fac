@rem Lets cmd.exe run the scripts of package.json that begin with `exec`.
@%*
