mail-subject = { $name }: su perfil de VPN
mail-title = Su perfil de VPN
mail-greeting = Hola, { $person }:
mail-intro = { $name } ha preparado un perfil de VPN para la cuenta { $user }.
mail-how = Abra el enlace en el dispositivo que usará la VPN. La página indica los pasos siguientes.
mail-button = Configurar la VPN
mail-address = Si el botón no funciona, copie esta dirección en su navegador:
mail-fact = { $label }: { $value }
