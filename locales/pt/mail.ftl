mail-subject = { $name }: seu perfil de VPN
mail-title = Seu perfil de VPN
mail-greeting = Olá, { $person },
mail-intro = { $name } preparou um perfil de VPN para a conta { $user }.
mail-how = Abra o link no dispositivo que vai usar a VPN. A página mostra os próximos passos.
mail-button = Configurar a VPN
mail-address = Se o botão não funcionar, copie este endereço para o seu navegador:
mail-fact = { $label }: { $value }
