mail-subject = { $name }: your VPN profile
mail-title = Your VPN profile
mail-greeting = Hello { $person },
mail-intro = { $name } has prepared a VPN profile for the user { $user }.
mail-how = Open the link on the device that will use the VPN. The page shows the next steps.
mail-button = Set up the VPN
mail-address = If the button does not work, copy this address into your browser:
mail-fact = { $label }: { $value }
